"""The shrinker: removes steps from a failing case for as long as its last step shows the same kind of difference."""
from case import is_error


def shrink(fault, verdict_of):
    """Returns the difference in the smallest case that was found. This is delta debugging (Zeller and Hildebrandt, 2002),
    after a first try without all the steps that cannot have had an effect, because each try costs plays on two servers."""
    def without(numbers):
        case = fault.case.without_steps({*numbers, *range(fault.at + 1, len(fault.case.steps))})
        return next((other for other in verdict_of(case).faults if other.at == len(case.steps) - 1 and other.kind == fault.kind), None)

    fault = without(i for i in range(fault.at) if fault.case.steps[i].is_read_only or is_error(fault.history[i])) or fault
    size = fault.at
    while size := size // 2:
        end = fault.at
        while end > 1:  # the first step creates the accounts
            start = max(1, end - size)
            fault, end = without(range(start, end)) or fault, start
    return fault
