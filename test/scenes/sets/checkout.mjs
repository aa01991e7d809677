/** Two services that log JSON, and pass a request's id from `shop` to `stock`. An order for more than the stock fails. */
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });

async function checkOut(request, log, id) {
  const count = new URL(request.url, 'http://shop').searchParams.get('count');
  log('info', `checking out ${count} items`);
  const answer = await fetch(`http://stock:3211/reserve/${count}`, { method: 'POST', headers: { 'x-request-id': id } });
  if (answer.ok) return 201;
  log('error', `checkout failed: stock answered ${answer.status}`);
  return 502;
}

async function reserve(request, log) {
  const count = Number(request.url.split('/').at(-1));
  log('info', `reserving ${count} items`);
  try {
    await pool.query('UPDATE shelf SET count = count - $1', [count]);
    return 200;
  } catch (error) {
    log('error', error.message, { stack: error.stack });
    return 500;
  }
}

const isStock = process.argv[2] === 'stock';
if (isStock) await pool.query('CREATE TABLE shelf (count int CHECK (count >= 0)); INSERT INTO shelf VALUES (20)');

createServer(async (request, response) => {
  const id = request.headers['x-request-id'] ?? randomUUID();
  const log = (level, msg, fields) =>
    process.stdout.write(`${JSON.stringify({ level, msg, request_id: id, ...fields })}\n`);
  const status = await (isStock ? reserve : checkOut)(request, log, id);
  log('info', `${request.method} ${request.url} ${status}`);
  response.writeHead(status).end();
}).listen(3211);
