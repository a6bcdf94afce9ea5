// Restricts the data sources of the console to what the ACLs allow one caller, with the operations of the Kafka APIs.
import type { ConsoleSources } from '@streambus/console'
import type { HttpAccess } from '../security/acl/http-access.ts'
import { CLUSTER_NAME, type Operation, type ResourceType } from '../security/acl/terms.ts'
import { lower } from '../security/acl/words.ts'
import type { BrokerView } from '../view/broker-view.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { visibleCluster, visibleTo } from '../view/visible-view.ts'

/** A sentence for the user, or null when the operation is allowed. */
type Refusal = (operation: Operation, type: ResourceType, name: string) => string | null
type Catalogue = NonNullable<Awaited<ReturnType<ConsoleSources['catalogue']>>>

export function restrictedSources(
  sources: ConsoleSources,
  { view, cluster }: { readonly view: BrokerView; readonly cluster: ClusterView },
  access: HttpAccess
): ConsoleSources {
  const refusal: Refusal = (operation, type, name) => {
    if (access.isAllowed(operation, type, name)) return null
    return `The ACLs do not allow you to ${lower(operation)} ${type === 'CLUSTER' ? 'the cluster' : `${lower(type)} ${name}`}.`
  }
  return {
    ...sources,
    facts: visibleTo(view, access),
    cluster: visibleCluster(cluster, access),
    topicRefusal: (operation, topic) => refusal(operation, 'TOPIC', topic),
    clusterRefusal: () => refusal('DESCRIBE', 'CLUSTER', CLUSTER_NAME),
    topicSettings: (own, topic) =>
      access.wouldAllow('DESCRIBE_CONFIGS', 'TOPIC', topic) ? sources.topicSettings(own, topic) : [],
    async catalogue() {
      const catalogue = await sources.catalogue()
      return catalogue && restrictedCatalogue(catalogue, access)
    },
    async commitOffsets(groupId, offsets) {
      const refusals = offsets.map(({ topic }) => refusal('READ', 'GROUP', groupId) ?? refusal('READ', 'TOPIC', topic))
      const allowed = offsets.filter((_, at) => refusals[at] === null)
      const results = (allowed.length === 0 ? [] : await sources.commitOffsets(groupId, allowed)).values()
      return refusals.map(each => each ?? results.next().value ?? null)
    },
    async abortTransaction(target) {
      const refused =
        target.kind === 'known'
          ? refusal('WRITE', 'TRANSACTIONAL_ID', target.id)
          : (refusal('ALTER', 'CLUSTER', CLUSTER_NAME) ?? refusal('WRITE', 'TOPIC', target.topic))
      return refused ?? sources.abortTransaction(target)
    }
  }
}

function restrictedCatalogue(catalogue: Catalogue, access: HttpAccess): Catalogue {
  const mayRead = (subject: string): boolean => access.wouldAllow('READ', 'SUBJECT', subject.replace(/^:\.[^:]*:/, ''))
  return {
    problem: catalogue.problem,
    subjects: [...catalogue.subjects].filter(mayRead),
    versions: subject => (mayRead(subject) ? catalogue.versions(subject) : []),
    levelOf: subject => catalogue.levelOf(subject),
    referrers: version => catalogue.referrers(version).filter(({ subject }) => mayRead(subject)),
    compare: (subject, versions) => catalogue.compare(subject, versions)
  }
}
