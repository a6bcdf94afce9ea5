// Rolling upgrades and rollbacks, one broker at a time. At the end all are upgraded and metadata.version is raised.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import type { Cleanup } from '../durability/cleanup.ts'
import { step } from '../installed.ts'
import { printed, printedJson } from '../printed.ts'
import type { Fault, Struck } from './fault.ts'

const REPOSITORY = path.join(import.meta.dirname, '../..')
/** The highest metadata.version of today's release. */
const LEVEL = 28
/** Of the broker, within a release. */
const MAIN = 'packages/cli/bin/streambus.js'
/** Becomes the program of the release that the file names, instead of today's. */
const LAUNCH = 'file=$1; node=$2; shift 3; exec "$node" "$(cat "$file")" "$@"'

export interface Former {
  /** The commit. */
  readonly from: string
  /** Variables of settings that it does not know. */
  readonly unknown?: readonly string[]
}

export async function releases(cleanup: Cleanup, { from, unknown = [] }: Former): Promise<Fault> {
  const former = await checkedOut(from)
  const notes = tempDir('releases')
  cleanup.add('notes', () => notes.remove())
  const programOf = (nodeId: number): string => path.join(notes.path, String(nodeId))
  const isFormer = new Map<number, boolean>()
  const use = (nodeId: number, wantsFormer: boolean): void => {
    isFormer.set(nodeId, wantsFormer)
    fs.writeFileSync(programOf(nodeId), path.join(wantsFormer ? former : REPOSITORY, MAIN))
  }
  const without = unknown.flatMap(name => ['-u', name])
  return {
    own(nodeId) {
      if (!isFormer.has(nodeId)) use(nodeId, true)
      return { launcher: ['env', ...without, 'sh', '-c', LAUNCH, 'sh', programOf(nodeId)] }
    },
    async strike({ broker, say }: Struck) {
      const wantsFormer = isFormer.get(broker.nodeId) === false
      say(wantsFormer ? `back to ${from}` : "on with today's release")
      await broker.stop()
      use(broker.nodeId, wantsFormer)
      await broker.start()
      return null
    },
    async finish({ brokers, bootstrap }, settle) {
      const restart = async (broker: Struck['broker']): Promise<void> => {
        await settle()
        await broker.stop()
        use(broker.nodeId, false)
        await broker.start()
      }
      for (const broker of brokers.filter(({ nodeId }) => isFormer.get(nodeId))) {
        assert.equal(
          await raise(bootstrap),
          false,
          `broker ${broker.nodeId} runs ${from}, so the level cannot be raised`
        )
        await restart(broker)
      }
      assert.partialDeepStrictEqual(await pendingUpgrade(bootstrap), { supportedLevel: LEVEL })
      assert.equal(await raise(bootstrap), true)
      for (const broker of brokers) await restart(broker)
      await settle()
      assert.equal(await pendingUpgrade(bootstrap), null)
      console.log(`all brokers upgraded, metadata.version raised to ${LEVEL}, all brokers restarted`)
    }
  }
}

async function raise(bootstrap: string): Promise<boolean> {
  return (await printed(['feature', 'set', `metadata.version=${LEVEL}`, '--bootstrap', bootstrap])).startsWith('set')
}

async function pendingUpgrade(bootstrap: string): Promise<unknown> {
  const [status] = await printedJson(['cluster', 'status', '--bootstrap', bootstrap])
  return (status as { readonly pendingUpgrade: unknown }).pendingUpgrade
}

/** In the user's cache, because Node takes no TypeScript from below node_modules. */
async function checkedOut(commit: string): Promise<string> {
  const cache = process.env['XDG_CACHE_HOME'] ?? path.join(os.homedir(), '.cache')
  const home = path.join(cache, 'streambus-releases', commit)
  const mark = path.join(home, 'installed')
  if (fs.existsSync(mark)) return home
  fs.rmSync(home, { recursive: true, force: true })
  fs.mkdirSync(home, { recursive: true })
  const files = execFileSync('git', ['-C', REPOSITORY, 'archive', commit], { maxBuffer: 2 ** 30 })
  execFileSync('tar', ['-x', '-C', home], { input: files })
  await step('npm', 'ci', '--prefix', home, '--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund')
  fs.writeFileSync(mark, commit)
  return home
}
