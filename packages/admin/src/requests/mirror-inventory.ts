// Reads the inventory: the definitions of all mirrors, and the resources that they have copied.
import { createHash } from 'node:crypto'
import { check } from '@streambus/client'
import { type DescribeMirrorsResponse, describeMirrorsApi, Errors } from '@streambus/protocol'
import { type AclRule, ruleKey } from '../acl/rule.ts'
import type { Sender } from './sender.ts'

export type MirrorInventory = NonNullable<DescribeMirrorsResponse['inventory']>

export const NO_MIRRORS: MirrorInventory = { mirrors: [], topics: [], followedSettings: [] }

/** Null if the inventory is not empty, and the caller lacks Describe on the cluster. Throws BrokerError. */
export async function readMirrorInventory(sender: Sender): Promise<MirrorInventory | null> {
  if ((await sender.versionOf(describeMirrorsApi)) === null) return NO_MIRRORS
  const response = await sender.send(describeMirrorsApi, { isInventory: true })
  if (response.errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code) return null
  if (response.errorCode !== Errors.UNSUPPORTED_VERSION.code) check('listing mirrors', response)
  return response.inventory ?? NO_MIRRORS
}

export function aclDigest(rule: AclRule): string {
  return digestOf(ruleKey(rule))
}

/** Identifies one quota of one entity, whatever its limit. */
export function quotaDigest(
  { user, clientId }: Partial<Record<'user' | 'clientId', string | null | undefined>>,
  key: string
): string {
  return digestOf(JSON.stringify({ user, clientId, key }))
}

function digestOf(key: string): string {
  return createHash('sha256').update(key).digest('base64url').slice(0, 16)
}
