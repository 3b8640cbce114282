// Offer the page's pglite.mjs on standard input and output.
// A request is a horizon, a length and the messages. A response is a length and the messages.
import { readFileSync, readSync, writeSync } from "node:fs";
import { start } from "./pglite.mjs";

function read(length) {
  const bytes = Buffer.alloc(length);
  for (let offset = 0; offset < length; ) {
    const count = readSync(0, bytes, offset, length - offset);
    if (count === 0) process.exit();
    offset += count;
  }
  return bytes;
}

const { exchange } = await start(async (name) => readFileSync(`${process.argv[2]}/${name}`));
for (;;) {
  const header = read(8);
  const messages = exchange(read(header.readUInt32BE(4)), header.readUInt32BE(0));
  const response = Buffer.concat([Buffer.alloc(4), messages]);
  response.writeUInt32BE(messages.length);
  for (let offset = 0; offset < response.length; ) {
    offset += writeSync(1, response, offset);
  }
}
