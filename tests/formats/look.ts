// Reads everything that clients see of a broker's data, to compare it between releases.
import { printedJson } from '../support/printed.ts'
import { SHARE_GROUPS } from '../support/share-jobs.ts'
import { REMINDERS } from './reminders.ts'
import { REPORTS } from './reports.ts'

interface Topic {
  readonly name: string
  readonly id: string
  readonly partitions: readonly {
    readonly partition: number
    readonly firstOffset: number
    readonly nextOffset: number
  }[]
}

export interface ClientView {
  readonly clusterId: string
  readonly topics: readonly Topic[]
  readonly settings: Readonly<Record<string, readonly unknown[]>>
  readonly records: Readonly<Record<string, readonly unknown[]>>
  readonly groups: readonly unknown[]
}

export async function readClientView(bootstrap: string): Promise<ClientView> {
  const runCli = async <T>(command: string): Promise<T> => {
    const values = await printedJson([...command.split(' '), '--bootstrap', bootstrap])
    return values as T
  }
  const [{ clusterId }] = await runCli<[{ clusterId: string }]>('cluster describe')
  const [names] = await runCli<[{ name: string }[]]>('topic list')
  const topics: Topic[] = []
  const settings: Record<string, readonly unknown[]> = {}
  const records: Record<string, readonly unknown[]> = {}
  for (const { name } of names) {
    // A schedule adds records to this topic, so its content depends on the date.
    if (name === REMINDERS || name === REPORTS) continue
    const [[topic]] = await runCli<[[Topic]]>(`topic describe ${name}`)
    const partitions = topic.partitions.map(({ partition, firstOffset, nextOffset }) => {
      return { partition, firstOffset, nextOffset }
    })
    topics.push({ name, id: topic.id, partitions })
    settings[name] = await settingsOf(`topic ${name}`)
    for (const { partition } of partitions) {
      records[`${name}-${partition}`] = await runCli(`consume ${name} --partition ${partition}`)
    }
  }
  settings['broker'] = await settingsOf('broker 0')
  const groups = (await runCli<{ group: string; partitions: object[] }[][]>('group lag'))
    .flat()
    // The backlog of share groups depends on the time, so the test consumes their jobs instead.
    .filter(({ group }) => !SHARE_GROUPS.includes(group) && group !== REMINDERS && group !== REPORTS)
    .map(({ group, partitions }) => {
      return { group, partitions }
    })
  return { clusterId, topics, settings, records, groups }

  /** Only the dynamic settings, because the others depend on how this broker was started. */
  async function settingsOf(resource: string): Promise<unknown[]> {
    const [found] = await runCli<[{ name: string; value: string; source: string }[]]>(`config describe ${resource}`)
    return found
      .filter(({ source }) => ['topic', 'broker'].includes(source))
      .map(({ name, value }) => ({ name, value }))
  }
}
