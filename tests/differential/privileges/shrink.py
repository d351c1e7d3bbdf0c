"""The shrinker, which removes steps from a failing case for as long as its last step shows the same kind of difference."""
from case import is_error


def shrink(fault, verdict_of):
    """Returns the difference in the smallest case that was found. verdict_of(case) plays and judges a smaller case.

    The algorithm is a simple form of delta debugging (Zeller and Hildebrandt, 2002). Each try plays the case on two servers and is
    slow, so the first try removes all queries and failed steps at once."""
    def without(numbers):
        case = fault.case.without_steps({*numbers, *range(fault.at + 1, len(fault.case.steps))})
        return next((other for other in verdict_of(case).faults if other.at == len(case.steps) - 1 and other.kind == fault.kind), None)

    fault = without(i for i in range(fault.at) if fault.case.steps[i].is_read_only or is_error(fault.history[i])) or fault
    size = fault.at
    while size := size // 2:
        end = fault.at
        while end > 1:  # The first step stays, because it creates the accounts.
            start = max(1, end - size)
            fault, end = without(range(start, end)) or fault, start
    return fault
