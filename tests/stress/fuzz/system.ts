// Starts the broker for a fuzz test, measures its live heap and collects the bugs that it logs.
import { SpawnedBroker, type SpawnOptions } from '@streambus/testkit'
import { runningMs } from '../../../tools/wait.ts'

const PROBE = new URL('./heap-probe.mjs', import.meta.url).href
const HEAP_REPORT_MS_MAX = 60_000

const BUGS_KEPT = 20
const BUG_CHARACTERS_MAX = 1000

/** Reads what the broker prints, line by line. */
class Output {
  reports = 0
  liveBytes = 0
  readonly bugs: string[] = []
  readonly #kinds = new Set<string>()
  #partialLine = ''

  push(text: string): void {
    const lines = (this.#partialLine + text).split('\n')
    this.#partialLine = lines.pop() ?? ''
    for (const line of lines) this.#onLine(line)
  }

  #onLine(line: string): void {
    const report = /^heap-probe (\d+) (\d+)/.exec(line)
    if (report !== null) {
      this.liveBytes = Number(report[1]) + Number(report[2])
      this.reports++
    }
    if (/"event":"(handler_failed|fatal)"/.test(line)) this.#recordBug(line)
  }

  /** Keeps one line per kind of error, because the same error can occur thousands of times in a run. */
  #recordBug(line: string): void {
    const [, api = '', message = line] = /"api":"([^"]*)".*?"message":"((?:[^"\\]|\\.)*)"/.exec(line) ?? []
    const kind = `${api}: ${message}`.replaceAll(/\d+/g, 'N')
    if (this.#kinds.has(kind) || this.bugs.length >= BUGS_KEPT) return
    this.#kinds.add(kind)
    this.bugs.push(line.slice(0, BUG_CHARACTERS_MAX))
  }
}

/** A broker process that reports its live heap size on request. */
export class ProbedBroker {
  readonly broker: SpawnedBroker
  readonly #output: Output

  private constructor(broker: SpawnedBroker, output: Output) {
    this.broker = broker
    this.#output = output
  }

  static async start(options: SpawnOptions = {}): Promise<ProbedBroker> {
    const output = new Output()
    const nodeArguments = ['--expose-gc', '--import', PROBE, ...(options.nodeArguments ?? [])]
    const onOutput = (text: string): void => output.push(text)
    return new ProbedBroker(await SpawnedBroker.start({ ...options, nodeArguments, onOutput }), output)
  }

  /** Log lines that report a bug in the broker. No client input may cause one. */
  get bugs(): readonly string[] {
    return this.#output.bugs
  }

  get address(): { readonly host: string; readonly port: number } {
    const [host = '', port = ''] = this.broker.bootstrap.split(':')
    return { host, port: Number(port) }
  }

  /** Bytes on the JavaScript heap and in buffers after a full collection. */
  async liveBytes(): Promise<number> {
    const before = this.#output.reports
    process.kill(this.broker.pid, 'SIGUSR2')
    const deadlineMs = runningMs() + HEAP_REPORT_MS_MAX
    while (runningMs() < deadlineMs) {
      if (this.#output.reports > before) return this.#output.liveBytes
      await new Promise(resolve => setTimeout(resolve, 10))
    }
    throw new Error(`the broker did not report its heap within ${HEAP_REPORT_MS_MAX} ms`)
  }
}
