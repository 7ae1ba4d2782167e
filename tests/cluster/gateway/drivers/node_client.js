// node_client.js URI: see cases_drivers.py.
const { Pool } = require("pg");

const pool = new Pool({ connectionString: process.argv[2] });
const complain = (error) => console.log("error", error.message);

async function round() {
  await pool.query("INSERT INTO rounds (driver) VALUES ($1) RETURNING id, server", ["node"])
    .then(({ rows }) => console.log("ok", rows[0].id, rows[0].server), complain);
  setTimeout(round, 100);
}

pool.on("error", complain);
round();
