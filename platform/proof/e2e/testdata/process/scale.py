import weir


@weir.scalar
def scale(n: int) -> int:
    return n * 2
