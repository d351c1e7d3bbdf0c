"""An executable model of the four isolation levels, which checks a trace without a server. history.py is the entry point."""
