// Controls KafkaHost.java, the JVM that runs Apache Kafka's command-line tools.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'

export interface ToolResult {
  readonly code: number
  /** Standard output and standard error. */
  readonly output: string
}

export interface KafkaHost {
  /** One request at a time. */
  request(words: readonly string[]): Promise<ToolResult>
  kill(): Promise<void>
}

export const JVM_OPTIONS = ['-Xmx768m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dlog4j2.level=OFF']

export function startKafkaHost(classpath: string): KafkaHost {
  const source = path.join(import.meta.dirname, 'KafkaHost.java')
  const jvm = spawn('java', [...JVM_OPTIONS, '-cp', classpath, source], { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(jvm, 'exit')
  const responses = createInterface({ input: jvm.stdout })[Symbol.asyncIterator]()
  return {
    async request(words) {
      jvm.stdin.write(`${words.join('\t')}\n`)
      const response = await responses.next()
      if (response.done === true) throw new Error(`the JVM exited during: ${words.join(' ')}`)
      const [code, output = ''] = response.value.split(' ')
      return { code: Number(code), output: Buffer.from(output, 'base64').toString() }
    },
    async kill() {
      jvm.kill('SIGKILL')
      await exited
    }
  }
}
