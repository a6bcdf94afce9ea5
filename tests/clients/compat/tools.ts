// Runs Apache Kafka's own command-line tools, or says why they cannot run here.
import { run, runOk } from './run.ts'
import { hasJava, kafkaClasspath, NO_KAFKA } from './runtimes.ts'

const classpath = await kafkaClasspath()

/** Kafka 4.4 moved this class, and STREAMBUS_KAFKA_CLASSPATH may name an earlier release. */
async function configCommand(): Promise<string> {
  const name = 'org.apache.kafka.tools.ConfigCommand'
  const { code } = await run('java', ['-cp', classpath ?? '', '--dry-run', name])
  return code === 0 ? name : 'kafka.admin.ConfigCommand'
}

/** Apache Kafka's own command-line tools. */
const TOOLS = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  configs: await configCommand(),
  'console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'console-share-consumer': 'org.apache.kafka.tools.consumer.ConsoleShareConsumer',
  'share-groups': 'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
  'share-consumer-perf-test': 'org.apache.kafka.tools.ShareConsumerPerformance',
  'verifiable-share-consumer': 'org.apache.kafka.tools.VerifiableShareConsumer',
  groups: 'org.apache.kafka.tools.GroupsCommand',
  'get-offsets': 'org.apache.kafka.tools.GetOffsetShell',
  features: 'org.apache.kafka.tools.FeatureCommand',
  transactions: 'org.apache.kafka.tools.TransactionsCommand',
  'verifiable-producer': 'org.apache.kafka.tools.VerifiableProducer',
  'dump-log': 'org.apache.kafka.tools.DumpLogSegments'
} as const
export type ToolName = keyof typeof TOOLS

/** The reason why the tools cannot run here, or null if they can. */
export const noTools: string | null =
  classpath === null ? NO_KAFKA : (await hasJava()) ? null : 'java is not on the PATH'

/** The arguments of the `java` command that runs the tool. */
export function toolArguments(name: ToolName, rest: readonly string[]): string[] {
  return ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', classpath ?? '', TOOLS[name], ...rest]
}

/** Runs the tool and returns its stdout. Throws if the exit code is not 0. */
export async function tool(name: ToolName, rest: readonly string[], input?: Buffer): Promise<string> {
  const printed = await runOk('java', toolArguments(name, rest), input === undefined ? {} : { input })
  return printed.toString()
}

/** Runs the tool and returns its stdout and stderr, regardless of the exit code. */
export async function toolOutput(name: ToolName, rest: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run('java', toolArguments(name, rest))
  return stdout.toString() + stderr
}
