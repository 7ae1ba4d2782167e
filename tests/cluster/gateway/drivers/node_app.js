// node_app.js SETTINGS QUERY: see cases_applications.py.
const source = require("node:fs").readFileSync(process.argv[2], "utf8");
const inputEnds = new Promise((resolve) => process.stdin.on("end", resolve).resume());

async function show(session) {
  console.log((await session.query({ text: process.argv[3], rowMode: "array" })).rows[0][0]);
}

(async () => {
  const [primary, replica] = new Function("require", `${source}; return [primary, replica];`)(require);
  await show(primary);
  await show(replica);
  for (let attempt = 0; attempt < 300; attempt++) {
    let client;
    try {
      client = await primary.connect();
      await client.query("BEGIN");
      await show(client);
      await inputEnds;
      await client.query("COMMIT");
      break;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 200));
    } finally {
      client?.release();
    }
  }
  await Promise.all([primary.end(), replica.end()]);
})();
