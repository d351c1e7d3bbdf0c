"""delay_line.py DEVICE SECONDS: writes each packet that it reads from a TUN device back to it, SECONDS later."""
import collections
import contextlib
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000


def main(device, seconds):
    tun = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TUN | IFF_NO_PI))
    os.nice(-10)  # On a busy machine, waits for a processor would add to the delay.
    packets = collections.deque()
    while True:
        select.select([tun], [], [], max(packets[0][0] - time.monotonic(), 0) if packets else None)
        with contextlib.suppress(BlockingIOError):
            while True:
                packets.append((time.monotonic() + seconds, os.read(tun, 65536)))
        while packets and packets[0][0] <= time.monotonic():
            os.write(tun, packets.popleft()[1])


if __name__ == "__main__":
    main(sys.argv[1], float(sys.argv[2]))
