#!/usr/bin/env node
// The `streambus` executable: checks the Node version and turns on the compile cache before it loads anything else.
// Plain JavaScript, so that any Node can run it: an old one gets a sentence instead of a stack trace. With the compile
// cache `--help` takes 40 ms instead of 90 ms.

const MAJOR_MIN = 26

// Both report a recent Node version.
const other = ['Bun', 'Deno'].find(name => process.versions[name.toLowerCase()] !== undefined)
if (other !== undefined) {
  process.stderr.write(
    `streambus: ${other} is not supported, Node ${MAJOR_MIN} or newer is needed (https://nodejs.org)\n`
  )
  process.exit(1)
}
if (Number.parseInt(process.versions.node, 10) < MAJOR_MIN) {
  process.stderr.write(
    `streambus: Node ${process.versions.node} is too old, ${MAJOR_MIN} or newer is needed (https://nodejs.org)\n`
  )
  process.exit(1)
}
// Every log syncs in the thread pool: with Node's four threads one stalled disk would hold up all the others.
process.env.UV_THREADPOOL_SIZE ??= '16'
// Not an import: the bundler would move it above the version check, in a form that an old Node cannot run.
process.getBuiltinModule('node:module').enableCompileCache()
const home = new URL('../..', import.meta.url).href
const { main } = home.endsWith('/packages/')
  ? await (await import(`${home}../tools/package/in-clone.mjs`)).importInClone('cli/src/main.ts')
  : await import('../src/main.ts')
await main()
