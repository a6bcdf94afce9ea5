// The entry point of a spawned test broker. The compile cache must be enabled before anything else is loaded.
import module from 'node:module'

process.env['UV_THREADPOOL_SIZE'] ??= '16'
module.enableCompileCache?.()
const { runChild } = await import('./child.ts')
process.exit(await runChild(process.argv.includes('--memory')))
