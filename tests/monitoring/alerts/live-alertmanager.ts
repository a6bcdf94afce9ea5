// Starts a real Alertmanager for tests, sends it alerts and reads which of them are muted.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { tempDir } from '@streambus/testkit'
import { parse, stringify } from 'yaml'
import { runningMs } from '../../../tools/wait.ts'

const COMMAND = 'prometheus-alertmanager'
const START_MS = 20_000
const SETTLE_MS = 10_000
const POLL_MS = 20
export const hasAlertmanager = spawnSync(COMMAND, ['--version']).status === 0

export type AlertLabels = Readonly<Record<string, string>>

/** An Alertmanager process on an ephemeral port. */
export class LiveAlertmanager {
  readonly url: string
  readonly #process: ChildProcess
  readonly #storage: { remove(): void }

  private constructor(url: string, process: ChildProcess, storage: { remove(): void }) {
    this.url = url
    this.#process = process
    this.#storage = storage
  }

  /** Starts with the shipped routes and inhibit rules, and with receivers that deliver nothing. */
  static async startWithoutDelivery(): Promise<LiveAlertmanager> {
    const config = parse(fs.readFileSync(new URL('../../../alerts/alertmanager.yml', import.meta.url), 'utf8'))
    const receivers = config.receivers.map(({ name }: { name: string }) => ({ name }))
    const directory = tempDir('alertmanager-config')
    try {
      const file = path.join(directory.path, 'alertmanager.yml')
      fs.writeFileSync(file, stringify({ ...config, receivers }))
      return await LiveAlertmanager.start(file)
    } finally {
      directory.remove()
    }
  }

  /** Rejects with Alertmanager's output if it does not start listening. */
  static async start(configFile: string): Promise<LiveAlertmanager> {
    const storage = tempDir('alertmanager')
    const child = spawn(
      COMMAND,
      ['--config.file', configFile, '--storage.path', storage.path, '--cluster.listen-address='].concat(
        '--web.listen-address=127.0.0.1:0'
      ),
      { stdio: ['ignore', 'ignore', 'pipe'] }
    )
    const { promise, resolve, reject } = Promise.withResolvers<string>()
    let output = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      output += text
      const [, address] = /msg="Listening on" address=(\S+)/.exec(output) ?? []
      if (address !== undefined) resolve(`http://${address}`)
    })
    child.once('exit', () => reject(new Error(output)))
    const timer = setTimeout(() => reject(new Error(`Alertmanager does not listen: ${output}`)), START_MS)
    try {
      return new LiveAlertmanager(await promise, child, storage)
    } catch (error) {
      child.kill('SIGKILL')
      storage.remove()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }

  /**
   * Fires the alerts, and returns the inhibited ones. Alertmanager processes alerts asynchronously, so this polls for
   * up to 10 s, until all are listed and `count` are inhibited.
   */
  async muted(alerts: readonly AlertLabels[], count: number): Promise<AlertLabels[]> {
    const at = `${this.url}/api/v2/alerts`
    const body = JSON.stringify(alerts.map(labels => ({ labels })))
    const sent = await fetch(at, { method: 'POST', headers: { 'content-type': 'application/json' }, body })
    if (!sent.ok) throw new Error(`Alertmanager: ${await sent.text()}`)
    const deadline = runningMs() + SETTLE_MS
    for (;;) {
      const present = (await (await fetch(at)).json()) as { labels: AlertLabels; status: { inhibitedBy: string[] } }[]
      const muted = present.filter(({ status }) => status.inhibitedBy.length > 0).map(({ labels }) => labels)
      if ((present.length >= alerts.length && muted.length === count) || runningMs() > deadline) return muted
      await sleep(POLL_MS)
    }
  }

  async stop(): Promise<void> {
    const ended = new Promise(done => this.#process.once('exit', done))
    // Ctrl-C may have killed the process already.
    if (this.#process.kill('SIGTERM')) await ended
    this.#storage.remove()
  }
}
