// Runs before each test file: enables Node's compile cache and fixes the seed of all fast-check properties.
import { enableCompileCache } from 'node:module'
import { configureGlobal } from 'fast-check'

// The variable passes the cache on to child processes.
const { directory } = enableCompileCache()
if (directory !== undefined) process.env['NODE_COMPILE_CACHE'] ??= directory

// With one seed, the result of a run depends on the change alone.
configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) })
