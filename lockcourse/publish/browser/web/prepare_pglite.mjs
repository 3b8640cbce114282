// Write a tar file of a new data directory, so that the browser does not have to run initdb.
// Usage: node prepare_pglite.mjs PGLITE_MODULE_URL TAR_FILE
import { writeFileSync } from "node:fs";

const [moduleUrl, tarFile] = process.argv.slice(2);
const { PGlite } = await import(moduleUrl);

const database = await PGlite.create({ initDbStartParams: ["--locale=C", "--wal-segsize=1"] });
for (const template of ["template0", "template1"]) {
  await database.exec(`ALTER DATABASE ${template} IS_TEMPLATE false`);
  await database.exec(`DROP DATABASE ${template}`);
}
// Start an empty WAL segment, and delete the others, which would double the download.
await database.exec("SELECT pg_switch_wal()");
await database.exec("CHECKPOINT");
const { rows } = await database.query(
  "SELECT redo_wal_file, current_setting('data_directory') AS folder FROM pg_control_checkpoint()",
);
const { FS } = database.Module;
const walFolder = `${rows[0].folder}/pg_wal`;
for (const name of FS.readdir(walFolder)) {
  if (/^[0-9A-F]{24}$/.test(name) && name !== rows[0].redo_wal_file) {
    FS.unlink(`${walFolder}/${name}`);
  }
}
const tar = await database.dumpDataDir("none");
writeFileSync(tarFile, new Uint8Array(await tar.arrayBuffer()));
await database.close();
