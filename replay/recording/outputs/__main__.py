"""Start the recorded publish role."""

from rapid.base.runtime.process_start import with_startup

if __name__ == "__main__":
    with with_startup():
        from replay.recording.outputs.process import main
    main()
