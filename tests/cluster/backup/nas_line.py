"""usage: nas_line.py ADDRESS DIRECTORY

Passes port 2223 on to 2222 as DIRECTORY/line says. DIRECTORY/trips gets a byte for each round trip.
"""
import asyncio
import contextlib
import json
import os
import sys
import time

LINE = {}
LIFE_S = 4 * 3600


async def carry(reader, writer, on_data, is_paced):
    queue = asyncio.Queue(64)

    async def take():
        with contextlib.suppress(OSError):
            while data := await reader.read(65536):
                on_data()
                await queue.put((time.monotonic() + LINE["delay_s"] / 2, data))
                if is_paced and LINE["bytes_per_s"]:
                    await asyncio.sleep(len(data) / LINE["bytes_per_s"])
        await queue.put(None)

    taking = asyncio.create_task(take())
    with contextlib.suppress(OSError):
        while piece := await queue.get():
            await asyncio.sleep(piece[0] - time.monotonic())
            writer.write(piece[1])
            await writer.drain()
    taking.cancel()
    writer.close()


async def main(address, place):
    trips = os.open(f"{place}/trips", os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    async def connect(near_reader, near_writer):
        far_reader, far_writer = await asyncio.open_connection(address, 2222)
        answered = asyncio.Event()

        def on_request():
            os.write(trips, b"." * answered.is_set())
            answered.clear()
        await asyncio.gather(carry(near_reader, far_writer, on_request, True),
                             carry(far_reader, near_writer, answered.set, False))

    door = None
    for _ in range(10 * LIFE_S):
        with open(f"{place}/line", encoding="ascii") as f:
            LINE.update(json.load(f))
        if door and LINE["is_off"]:
            door.close()
            door = None
        elif not door and not LINE["is_off"]:
            door = await asyncio.start_server(connect, address, 2223)
        await asyncio.sleep(0.1)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
