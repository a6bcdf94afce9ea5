// Installs the real clients that a test needs, once, below node_modules/.cache.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeDisk } from '@streambus/base/node'
import { run, runOk } from '../clients/compat/run.ts'

const CACHE = path.join(import.meta.dirname, '../../node_modules/.cache')
const INSTALL_MS = 10 * 60_000

/** Runs one installation command. Throws with its output if it fails. */
export async function step(command: string, ...args: readonly string[]): Promise<void> {
  await runOk(command, args, { timeoutMs: INSTALL_MS })
}

export async function isOnPath(tool: string): Promise<boolean> {
  return (await run('sh', ['-c', `command -v ${tool}`])).code === 0
}

/** Locks the cache entry `name`. Returns null, after blocking briefly, if another test holds the lock. */
export function tryLock(name: string): { release(): void } | null {
  const file = `${path.resolve(CACHE, name)}.lock`
  fs.mkdirSync(path.dirname(file), { recursive: true })
  try {
    return nodeDisk.lock(file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ELOCKED') return null
    throw error
  }
}

/** Runs `work` while no other test, in any process, changes the cache entry `name`. */
export async function withLock<T>(name: string, work: () => Promise<T>): Promise<T> {
  for (; ; await sleep(1_000)) {
    const lock = tryLock(name)
    if (lock !== null) return work().finally(() => lock.release())
  }
}

/**
 * Returns the cache directory `name`, which may also be an absolute path. Calls `install` first, unless a marker file
 * shows that exactly these packages are installed there.
 */
export async function installed(
  name: string,
  packages: readonly string[],
  install: (home: string, packages: readonly string[]) => Promise<void>
): Promise<string> {
  const home = path.resolve(CACHE, name)
  const mark = path.join(home, 'installed')
  const list = packages.join('\n')
  await withLock(home, async () => {
    if (fs.existsSync(mark) && fs.readFileSync(mark, 'utf8') === list) return
    fs.rmSync(home, { recursive: true, force: true })
    fs.mkdirSync(home, { recursive: true })
    await install(home, packages)
    fs.writeFileSync(mark, list)
  })
  return home
}
