// Reads a cluster's ACLs, SCRAM users and client quotas.
import { type AclRule, ANY_ACL_FILTER, ANY_CODE, aclsOf, RESOURCE_CODES } from '@streambus/broker/access-rules'
import { check, SCRAM_MECHANISMS } from '@streambus/client'
import { describeAclsApi, describeClientQuotasApi, describeUserScramCredentialsApi, Errors } from '@streambus/protocol'
import type { ScramName } from '@streambus/wire-client'
import type { QuotaEntity, QuotaSpec } from '../spec.ts'
import { isStreamBus, type Target } from '../target.ts'

/** Null if the cluster has no authorizer. */
export async function readAcls(target: Target): Promise<AclRule[] | null> {
  let rules: AclRule[] = []
  // Apache Kafka closes the connection if a request names the resource type SUBJECT.
  for (const type of (await isStreamBus(target)) ? [ANY_CODE, RESOURCE_CODES.SUBJECT] : [ANY_CODE]) {
    const response = await target.send(describeAclsApi, { ...ANY_ACL_FILTER, resourceTypeFilter: type })
    if (response.errorCode === Errors.SECURITY_DISABLED.code) return null
    check('listing ACLs', response)
    rules = rules.concat(aclsOf(response))
  }
  return rules
}

export async function readUsers(target: Target): Promise<Map<string, ScramName[]>> {
  const response = await target.send(describeUserScramCredentialsApi, { users: null })
  check('listing users', response)
  return new Map(
    response.results.map(result => {
      check(`user ${result.user}`, result)
      const codes = result.credentialInfos.map(({ mechanism }) => mechanism)
      return [result.user, SCRAM_MECHANISMS.filter(([code]) => codes.includes(code)).map(([, name]) => name)]
    })
  )
}

/** By `entityKey`. */
export async function readQuotas(target: Target): Promise<Map<string, Omit<QuotaSpec, 'at'>>> {
  const response = await target.send(describeClientQuotasApi, { components: [], strict: false })
  check('listing quotas', response)
  return new Map(
    (response.entries ?? []).map(({ entity, values }) => {
      return [entityKey(entity), { entity, limits: new Map(values.map(({ key, value }) => [key, value])) }]
    })
  )
}

/** Equal for equal entities, in any order of their parts. */
export function entityKey(entity: QuotaEntity): string {
  return entity
    .map(({ entityType, entityName }) => JSON.stringify([entityType, entityName]))
    .sort()
    .join()
}
