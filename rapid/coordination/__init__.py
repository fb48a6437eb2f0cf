"""The state that the processes, users and scripts share through Redis: control settings, requests and visits."""
