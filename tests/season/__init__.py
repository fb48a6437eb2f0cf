"""The summit's nights at their real size, made from recorded messages."""
