"""Record what leaves the system, by running its own senders on a settled night, with stand-ins for the destinations."""
