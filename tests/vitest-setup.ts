// Runs before each test file: sets the compile cache, the fast-check seed, MemoryDisk's platform and AWS's variables.
import { enableCompileCache } from 'node:module'
import { devNull } from 'node:os'
import { type DiskPlatform, diskDefaults } from '@streambus/testkit/platform-rules'
import { configureGlobal } from 'fast-check'

// The variable passes the cache on to child processes.
const { directory } = enableCompileCache()
if (directory !== undefined) process.env['NODE_COMPILE_CACHE'] ??= directory

// A fixed seed keeps property tests deterministic, so that only a code change can alter their result.
configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) })

diskDefaults.platform = (process.env['DISK_PLATFORM'] ?? 'linux') as DiskPlatform

// Tests must never find the developer's AWS account, or ask an instance metadata service for one.
for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
process.env['AWS_EC2_METADATA_DISABLED'] = 'true'
process.env['AWS_CONFIG_FILE'] = process.env['AWS_SHARED_CREDENTIALS_FILE'] = devNull
