"""Tells a backlog that grows from one that is only large, for tests/measure.py."""
import itertools

GROWTH_SHARE_MAX = 0.02


def grows(samples):
    """Takes at least three pairs in the order of time: how much has arrived so far, and how much of that still waits.

    A backlog grows if its lowest point rises from each third of the samples to the next, by more than GROWTH_SHARE_MAX
    of what has arrived in between. A backlog that is large but level does not, nor does one that is worked off in bursts.
    """
    thirds = [samples[len(samples) * third // 3:len(samples) * (third + 1) // 3] for third in range(3)]
    lows = [(third[0][0], min(waiting for _, waiting in third)) for third in thirds]
    return all(later - earlier > GROWTH_SHARE_MAX * (end - start) for (start, earlier), (end, later) in itertools.pairwise(lows))
