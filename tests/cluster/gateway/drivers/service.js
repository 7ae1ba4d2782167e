// A small web service on one of Node's database libraries: node service.js LIBRARY PORT
// Each request stores a row in `items`, or runs a job. The libraries keep their default settings.
const http = require("node:http");

const [library, port] = process.argv.slice(2);
const { PGUSER, PGPASSWORD, PGHOST, PGPORT, PGDATABASE, NODE_PATH } = process.env;
const connectionString =
    `postgres://${PGUSER}:${PGPASSWORD}@${PGHOST}:${PGPORT}/${PGDATABASE}?sslmode=no-verify`;
const INSERT = "INSERT INTO items (v) VALUES ($1)";

function taggedTemplates(sql) {
    return async () => {
        await sql`INSERT INTO items (v) VALUES (${1})`;
        await sql`SELECT count(*) FROM items`;
    };
}

// Each gives the function that serves a request.
const LIBRARIES = {
    "pg-bare"() {
        const pool = new (require("pg").Pool)({ connectionString });
        return () => pool.query(INSERT, [1]);
    },
    "pg-guide"() {
        const pool = new (require("pg").Pool)({ connectionString, max: 5, keepAlive: true });
        pool.on("error", console.error);
        pool.on("connect", (client) => client.on("error", console.error));
        return async () => {
            const client = await pool.connect();
            try {
                await client.query("BEGIN");
                await client.query(INSERT, [1]);
                await client.query("SELECT pg_sleep(0.2)");
                await client.query("COMMIT");
                client.release();
            } catch (error) {
                client.release(error);
                throw error;
            }
        };
    },
    knex() {
        const knex = require("knex")({ client: "pg", connection: connectionString });
        return () => knex.transaction(async (within) => {
            await within("items").insert({ v: 1 });
            await within("items").count();
        });
    },
    "postgres-3": () => taggedTemplates(require("postgres3")({ ssl: "require" })),
    "postgres-4": () => taggedTemplates(require("postgres").default({ ssl: "require" })),
    async graphile() {
        const { run } = await import(`${NODE_PATH}/graphile-worker/dist/index.js`);
        const waiting = [];
        const taskList = { answer: async ({ number }) => waiting[number]() };
        const runner = await run({ connectionString, taskList });
        runner.promise.finally(() => process.exit(1));
        return () => new Promise((resolve, reject) => {
            runner.addJob("answer", { number: waiting.push(resolve) - 1 }).catch(reject);
        });
    },
};

Promise.resolve(LIBRARIES[library]()).then((serve) => {
    http.createServer((_, response) => serve().then(() => response.end("ok"), (error) => {
        response.statusCode = 500;
        response.end(`${error.code} ${error.message}`);
    })).listen(Number(port), "127.0.0.1");
});
