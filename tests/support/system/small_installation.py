"""Start the roles of a small installation."""


def start_roles(roles, *, workers: int = 1, **head_settings) -> None:
    roles.start("head", "head", **head_settings)
    roles.start("gather", "gather")
    for n in range(workers):
        roles.start("worker", f"worker-{n}")
