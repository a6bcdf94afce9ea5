// Findings about automatic unclean leader elections. One that an operator requests is deliberate, and is no finding.
import { counted, formatTimestamp } from '@streambus/base/format'
import { finding, type Observation } from './finding.ts'
import { DEAD_WINDOW_MS } from './unfinished.ts'

interface Election {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly wallMs: number
}

/** Remembers the unclean elections of this broker's controller, and reports each for DEAD_WINDOW_MS. */
export class UncleanElections {
  readonly #byPartition = new Map<string, Election>()

  add(election: Election): void {
    this.#byPartition.set(`${election.topic} ${election.partition}`, election)
  }

  findings(wallMs: number): Observation[] {
    for (const [key, each] of this.#byPartition)
      if (wallMs - each.wallMs > DEAD_WINDOW_MS) this.#byPartition.delete(key)
    const byTopic = Map.groupBy(this.#byPartition.values(), ({ topic }) => topic)
    return Array.from(byTopic, ([topic, elections]) => {
      const { partition, leader, wallMs: electedMs } = elections[0] as Election
      return finding({
        cause: 'unclean-election',
        severity: 'critical',
        subject: { kind: 'topic', name: topic },
        title: `Topic ${topic} may have lost acknowledged records in ${counted(elections.length, 'partition')}`,
        evidence: [
          `At ${formatTimestamp(electedMs)}, broker ${leader} became the leader of partition ${partition} although it was not in the ISR, because unclean.leader.election.enable is true.`
        ],
        next: 'A former leader that returns saves the records that it truncates, and logs their directory as records_quarantined. Produce them again from there. To wait for an ISR member instead, disable that setting.',
        brokers: elections.map(each => each.leader).filter((id, index, all) => all.indexOf(id) === index),
        topics: [topic]
      })
    })
  }
}
