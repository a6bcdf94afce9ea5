// Defines every command, in the order of the help.
import { defineAcl } from './acl.ts'
import { defineApply } from './apply.ts'
import { defineBackup } from './backup.ts'
import { defineCluster } from './cluster.ts'
import { defineCompletion } from './completion.ts'
import { defineConfig } from './config.ts'
import { defineConsume } from './consume.ts'
import type { Definition } from './define.ts'
import { defineDoctor } from './doctor.ts'
import { defineDumpLog } from './dump-log.ts'
import { defineFeature } from './feature.ts'
import { defineGroup } from './group.ts'
import { defineProduce } from './produce.ts'
import { defineQueues } from './queues.ts'
import { defineQuorum } from './quorum.ts'
import { defineQuota } from './quota.ts'
import { defineRedrive } from './redrive.ts'
import { defineSchema } from './schema.ts'
import { defineSecure } from './secure.ts'
import { defineStart } from './start.ts'
import { defineTop } from './top.ts'
import { defineTopic } from './topic.ts'
import { defineTxn } from './txn.ts'
import { defineUser } from './user.ts'
import { defineVerifyAudit } from './verify-audit.ts'
import { defineVerifyLog } from './verify-log.ts'
import { defineVerifyMirror } from './verify-mirror.ts'

export function defineAll(definition: Definition): void {
  const all = [
    defineStart,
    defineTopic,
    defineProduce,
    defineConsume,
    defineGroup,
    defineQueues,
    defineRedrive,
    defineTxn,
    defineConfig,
    defineSecure,
    defineUser,
    defineAcl,
    defineQuota,
    defineSchema,
    defineApply,
    defineCluster,
    defineQuorum,
    defineFeature,
    defineTop,
    defineDoctor,
    defineDumpLog,
    defineVerifyLog,
    defineVerifyAudit,
    defineVerifyMirror,
    defineBackup,
    defineCompletion
  ]
  for (const define of all) define(definition)
}
