// A node-postgres application with only the URL from `app add`. write_rows.py describes its lines.
const { readFileSync } = require("node:fs");
const { Pool } = require("pg");

const MARK = "card-4000-0000-0000-0002";
const pool = new Pool({
    connectionString: readFileSync(process.env.DATABASE_URL_FILE, "utf8"),
    maxUses: 10, // so that it keeps verifying the gateway
});
pool.on("error", () => {});

async function write() {
    for (let n = 0; n < 100000; n++) {
        const outcome = await pool
            .query("INSERT INTO orders (note) VALUES ($1) RETURNING id, note", [MARK])
            .then((result) => result.rows[0].id, (error) => error.message.replaceAll("\n", " "));
        console.log("node", Number(process.hrtime.bigint()) / 1e9, outcome);
        await new Promise((resolve) => setTimeout(resolve, 200));
    }
}
write();
