// Searches the names of topics, groups, queues, transactions and subjects, for the command palette.
import { type Completeness, missingIn } from './cluster-source.ts'
import type { HomeSources } from './home.ts'
import type { SchemaFacts } from './schemas.ts'

const NAMES_MAX = 12

export interface Names extends Completeness {
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  readonly queues: readonly string[]
  readonly transactions: readonly string[]
  /** Schema registry subjects. */
  readonly subjects: readonly string[]
}

/** The best matches of each resource type: names that begin with `find`, then names that contain it. */
export async function namesOf(
  { facts, cluster, queues }: Required<Pick<HomeSources, 'facts' | 'cluster' | 'queues'>>,
  schemas: SchemaFacts | null,
  find: string
): Promise<Names> {
  const [allGroups, allQueues, allTransactions] = await Promise.all([
    cluster.groups(),
    queues.all(),
    cluster.transactions()
  ])
  const groups = allGroups.value.map(({ group }) => group.groupId).sort()
  const transactions = allTransactions.value.all.map(({ transactionalId }) => transactionalId).sort()
  const subjects = [...(schemas?.subjects ?? [])].filter(name => (schemas?.versions(name).length ?? 0) > 0).sort()
  return {
    missingBrokers: missingIn(allGroups, allQueues, allTransactions),
    topics: bestMatches(facts.topicNames(), find),
    groups: bestMatches(groups, find),
    queues: bestMatches(
      allQueues.value.map(({ id }) => id),
      find
    ),
    transactions: bestMatches(transactions, find),
    subjects: bestMatches(subjects, find)
  }
}

function bestMatches(names: readonly string[], find: string): readonly string[] {
  const searchText = find.toLowerCase()
  const matches = names.filter(name => name.toLowerCase().includes(searchText))
  const isPrefixMatch = (name: string): boolean => name.toLowerCase().startsWith(searchText)
  return [...matches.filter(isPrefixMatch), ...matches.filter(name => !isPrefixMatch(name))].slice(0, NAMES_MAX)
}
