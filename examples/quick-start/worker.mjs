/** A worker that knows nothing about leader election: tenure-run -- node worker.mjs [NAME] */
// [readme]
const name = process.argv[2] ?? process.env.HOSTNAME;
setInterval(() => console.log(`${name} works with token ${process.env.TENURE_TOKEN}`), 500);
// [/readme]
