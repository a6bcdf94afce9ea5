// The entry point of an embedded broker's process, set up like the `streambus` executable.
process.env.UV_THREADPOOL_SIZE ??= '16'
process.getBuiltinModule('node:module').enableCompileCache()
const home = new URL('../..', import.meta.url).href
const { runEmbedded } = home.endsWith('/packages/')
  ? await (await import(`${home}../tools/package/in-clone.mjs`)).importInClone('embedded/src/broker/main.ts')
  : await import('../src/broker/main.ts')
process.exit(await runEmbedded())
