"""A small web service on asyncpg's pool: asyncpg_service.py PORT. Each request stores a row."""
import asyncio
import sys

import asyncpg


async def main():
    pool = await asyncpg.create_pool(min_size=2)

    async def serve(request, response):
        await request.readuntil(b"\r\n\r\n")
        try:
            await pool.execute("INSERT INTO items (v) VALUES ($1)", 1)
            await pool.fetch("SELECT count(*) FROM items")
            answer = "200 OK\r\n\r\nok"
        except (asyncpg.PostgresError, asyncpg.InterfaceError, OSError) as error:
            answer = f"500 Failed\r\n\r\n{error!r}"
        response.write(f"HTTP/1.0 {answer}".encode())
        response.close()

    await (await asyncio.start_server(serve, "127.0.0.1", int(sys.argv[1]))).serve_forever()

asyncio.run(main())
