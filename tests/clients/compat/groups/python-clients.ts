// Finds or installs a Python with confluent-kafka and kafka-python for the group scenarios.
import { existsSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { withLock } from '../../../support/installed.ts'
import { run } from '../run.ts'

const PACKAGES = ['kafka-python==3.0.13', 'confluent-kafka==2.16.2'] as const
const IMPORTS = 'import kafka, confluent_kafka'
const INSTALL_MS_MAX = 110_000

export const NO_PYTHON_CLIENTS =
  'no Python with kafka-python and a new confluent-kafka: they could not be installed into a venv of their own, and STREAMBUS_COMPAT_PYTHON names none'

/**
 * Returns a Python with both clients: STREAMBUS_COMPAT_PYTHON, or a venv that is created on demand in the user's cache.
 * Returns null if neither is available, for example without a package registry.
 */
export async function pythonWithClients(): Promise<string | null> {
  const given = process.env['STREAMBUS_COMPAT_PYTHON']
  if (given !== undefined) return (await works(given)) ? given : null
  const cache = process.env['XDG_CACHE_HOME'] ?? path.join(os.homedir(), '.cache')
  const directory = path.join(cache, 'streambus-compat', PACKAGES.join('+'))
  const python = path.join(directory, 'bin', 'python3')
  return withLock(directory, async () => {
    if (existsSync(python) && (await works(python))) return python
    if ((await run('python3', ['-m', 'venv', '--clear', directory])).code !== 0) return null
    const install = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', ...PACKAGES]
    await run(python, install, { timeoutMs: INSTALL_MS_MAX })
    return (await works(python)) ? python : null
  })
}

async function works(python: string): Promise<boolean> {
  return (await run(python, ['-c', IMPORTS])).code === 0
}
