// node_app.js SETTINGS QUERY: see cases_applications.py.
const source = require("node:fs").readFileSync(process.argv[2], "utf8");

(async () => {
  for (const pool of new Function("require", `${source}; return [primary, replica];`)(require)) {
    console.log((await pool.query({ text: process.argv[3], rowMode: "array" })).rows[0][0]);
    await pool.end();
  }
})();
