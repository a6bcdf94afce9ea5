// Plans changes of client quotas.
import { alterQuotas, entityKey, isStreamBus, readQuotas, userFirst } from '@streambus/admin'
import { copiesOf, followedCopiesOf } from '../mirrored.ts'
import type { QuotaSpec } from '../spec.ts'
import { change, inRequestOrder, type Plan } from './plan.ts'

export async function planQuotas(plan: Plan, declaredQuotas: readonly QuotaSpec[], file: string): Promise<void> {
  const hasIpQuotas = !(await isStreamBus(plan.target))
  const quotas = declaredQuotas.filter(
    ({ entity }) => hasIpQuotas || entity.every(({ entityType }) => entityType !== 'ip')
  )
  if (quotas.length < declaredQuotas.length) plan.notes.add('the IP quotas are skipped: StreamBus has none')
  const currentQuotas = await readQuotas(plan.target)
  const { mirrors } = await plan.readMirrors()
  const copies = copiesOf(mirrors)
  const followed = followedCopiesOf(mirrors)
  const declaredKeys = new Set(quotas.map(({ entity }) => entityKey(entity)))
  const undeclaredQuotas = [...currentQuotas]
    .filter(([key]) => !declaredKeys.has(key))
    .map(([, { entity }]): QuotaSpec => ({ at: file, entity, limits: new Map() }))
  const items = [...quotas, ...undeclaredQuotas].flatMap(({ at, entity, limits }) => {
    const oldLimits = currentQuotas.get(entityKey(entity))?.limits ?? new Map<string, number>()
    const name = userFirst(entity)
      .map(({ entityType, entityName }) => (entityName === null ? `each ${entityType}` : `${entityType} ${entityName}`))
      .join(', ')
    const updates = [...limits].flatMap(([key, value]) => {
      if (oldLimits.get(key) === value) return []
      if (!followed.hasQuota(entity, key)) return { key, value, remove: false }
      plan.notes.add(`${key} of ${name} is skipped: it follows the mirror's source`)
      return []
    })
    const ops = [
      ...updates,
      ...plan
        .pruned([...oldLimits.keys()].filter(key => !limits.has(key) && !copies.hasQuota(entity, key)))
        .map(key => ({ key, value: 0, remove: true }))
    ]
    if (ops.length === 0) return []
    const details = ops.map(
      op => `${op.key}: ${oldLimits.get(op.key) ?? '(none)'} -> ${op.remove ? '(none)' : op.value}`
    )
    const action = oldLimits.size === 0 ? 'create' : limits.size === 0 ? 'delete' : 'update'
    return [{ name: entityKey(entity), at, entity, ops, change: change(action, 'quota', name, details) }]
  })
  await plan.addValidated(items, async (batch, validateOnly) => {
    const entries = await alterQuotas(plan.target, batch, validateOnly)
    return inRequestOrder(batch, entries, ({ entity }) => entityKey(entity))
  })
}
