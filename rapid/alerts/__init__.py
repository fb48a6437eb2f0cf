"""The alert engine: the rules that detect problems, and the receivers of their notifications.

`rapid.stores.alerts` keeps the alerts. The head raises them, and the publish role sends them.
"""
