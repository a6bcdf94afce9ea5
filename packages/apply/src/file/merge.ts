// Combines several resource files into one declaration.
import { entityKey } from '@streambus/admin'
import { type Located, type Problem, type Spec, SpecError } from '../spec.ts'

/** No file overrides another, so their order does not matter. Throws SpecError if two files declare one resource. */
export function mergeSpecs(specs: readonly Spec[]): Spec {
  const problems: Problem[] = []
  /** Joins one section of all files; undefined if no file has it. `title` identifies an item that must be unique. */
  const join = <Item extends Located>(
    section: string,
    itemsOf: (spec: Spec) => readonly Item[] | undefined,
    title?: (item: Item) => string
  ): Item[] | undefined => {
    const lists = specs.map(itemsOf).filter(list => list !== undefined)
    if (lists.length === 0) return undefined
    // The file may be truncated, and the other files' sections would let --prune delete what it has lost.
    for (const at of specs.flatMap(spec => spec.emptySections?.get(section) ?? []))
      problems.push({ at, message: `${section} has no value, but another file has this section: fill or remove it` })
    const items = lists.flat()
    for (const [name, [first, ...others]] of title === undefined ? [] : Map.groupBy(items, title))
      for (const { at } of others) problems.push({ at, message: `${name} appears twice; it is also at ${first?.at}` })
    return items
  }
  const named = (kind: string) => (item: { readonly name: string }) => `${kind} ${item.name}`
  const brokerConfig = join(
    'brokerConfig',
    (spec: Spec) => spec.brokerConfig && [...spec.brokerConfig].map(([name, setting]) => ({ name, ...setting })),
    named('setting')
  )
  const registryConfig = join(
    'schemas',
    ({ schemas }: Spec) =>
      schemas && Object.entries(schemas.config).map(([name, value]) => ({ name, value, at: schemas.at })),
    named('registry setting')
  )
  const schemas = specs.find(spec => spec.schemas !== undefined)?.schemas
  const merged: Spec = {
    file: specs.map(({ file }) => file).join(', '),
    incompleteAt: specs.find(spec => spec.incompleteAt !== undefined)?.incompleteAt,
    brokerConfig: brokerConfig && new Map(brokerConfig.map(({ name, ...setting }) => [name, setting])),
    topics: join('topics', (spec: Spec) => spec.topics, named('topic')),
    groups: join('groups', (spec: Spec) => spec.groups, named('group')),
    users: join('users', (spec: Spec) => spec.users, named('user')),
    mirrors: join('mirrors', (spec: Spec) => spec.mirrors, named('mirror')),
    acls: join('acls', spec => spec.acls),
    quotas: join(
      'quotas',
      spec => spec.quotas,
      ({ entity }) => `the quota of ${entityKey(entity)}`
    ),
    schemas: schemas && {
      at: schemas.at,
      config: Object.fromEntries(registryConfig?.map(({ name, value }) => [name, value]) ?? []),
      subjects: join('subjects', (spec: Spec) => spec.schemas?.subjects, named('subject'))
    }
  }
  if (problems.length > 0) throw new SpecError(problems)
  return merged
}
