"""What an eavesdropper on a lab's switch sees: tcpdump, and its packets put together again."""
import collections
import socket
import struct
import subprocess

import harness
import lab as labs

BUFFER_KB = 256 * 1024  # more than a scenario sends: nothing is lost while tcpdump waits for a CPU
SYN, ACK = 0x02, 0x10

# One direction of a connection. `port` is the server's.
Flow = collections.namedtuple("Flow", "client server port is_answer data")


def segments(path):
    """(from, to, sequence number, flags, payload) of a file with Ethernet, IPv4 and TCP."""
    with open(path, "rb") as f:
        f.seek(24)
        while len(head := f.read(16)) == 16:
            size = struct.unpack("=4I", head)[2]
            frame = f.read(size)
            if len(frame) < size:  # it is being written
                return
            ip = frame[14:]
            tcp = ip[4 * (ip[0] & 15):]
            source, target, number = struct.unpack_from("!HHI", tcp)
            yield ((socket.inet_ntoa(ip[12:16]), source), (socket.inet_ntoa(ip[16:20]), target),
                   number, tcp[13], tcp[4 * (tcp[12] >> 4):])


class Capture:
    def __init__(self, lab):
        self.path = f"{lab.dir}/packets.pcap"
        self.log = f"{lab.dir}/tcpdump.log"
        with open(self.path, "wb") as out, open(self.log, "wb") as log:
            self.p = subprocess.Popen(
                ["ip", "netns", "exec", f"{lab.prefix}-sw", "tcpdump", "-i", "br0", "-U", "-B",
                 str(BUFFER_KB), "-Z", "root", "-w", "-", "ip and tcp"],
                stdin=subprocess.DEVNULL, stdout=out, stderr=log, start_new_session=True)
        lab.writers.append(self)  # ended with the lab
        labs.wait_for("tcpdump to listen", lambda: "listening on" in harness.read(self.log), 60,
                      saw=lambda: harness.read(self.log))

    def kill(self):
        self.p.terminate()
        self.p.wait()

    def flows(self):
        found, current = [], {}
        for source, target, number, flags, payload in segments(self.path):
            if flags & SYN and current.get((source, target), (None,))[0] != number + 1:
                client, server = (target, source) if flags & ACK else (source, target)
                found.append(Flow(client[0], *server, bool(flags & ACK), bytearray()))
                current[source, target] = (number + 1, found[-1].data)
            elif payload and (source, target) in current:
                first, data = current[source, target]
                at = (number - first) % 2**32
                if at < BUFFER_KB * 1024:  # else it is of an earlier connection of these ports
                    data.extend(bytes(max(0, at - len(data))))
                    data[at:at + len(payload)] = payload
        return [flow for flow in found if flow.data]
