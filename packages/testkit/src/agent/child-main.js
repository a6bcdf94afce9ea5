// The entry point of a spawned test broker, set up like the `streambus` executable. Plain JavaScript, so that a bundled
// start need not load Node's type stripping.
import module from 'node:module'

process.env.UV_THREADPOOL_SIZE ??= '16'
module.enableCompileCache?.()
const home = new URL('../../..', import.meta.url).href
const { runChild } = home.endsWith('/packages/')
  ? await (await import(`${home}../tools/package/in-clone.mjs`)).importInClone('testkit/src/agent/child.ts')
  : await import('./child.ts')
process.exit(await runChild(process.argv.includes('--memory')))
