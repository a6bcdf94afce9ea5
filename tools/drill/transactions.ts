// Alert drills with many aborted transactions, and with a hanging transaction.
import { beginTransaction } from '@streambus/testkit'
import { mustRun } from './run-cli.ts'
import { type DrillContext, pause, type Scenario, untilAborted } from './scenario.ts'

const TOPIC = 'alert-drill'
const PLACE = { transactionalId: 'alert-drill', topic: TOPIC, partitions: [0] } as const
const ABORT_MS = 500

async function withTopic({ bootstrap, say }: DrillContext, run: () => Promise<void>): Promise<void> {
  await mustRun(bootstrap, ['topic', 'create', TOPIC, '--if-not-exists'])
  try {
    await run()
  } finally {
    await mustRun(bootstrap, ['topic', 'delete', TOPIC, '--if-exists'])
    say(`topic ${TOPIC} is deleted`)
  }
}

function abortMany(stage: DrillContext): Promise<void> {
  return withTopic(stage, async () => {
    while (!stage.signal.aborted) {
      await (await beginTransaction(stage.bootstrap, PLACE)).end(false)
      await pause(ABORT_MS, stage.signal)
    }
  })
}

/** Deletes `__transaction_state`, so the coordinator forgets every transaction on this test broker, not just ours. */
function leaveHanging(stage: DrillContext): Promise<void> {
  const { bootstrap, signal, say } = stage
  return withTopic(stage, async () => {
    await beginTransaction(bootstrap, PLACE)
    await mustRun(bootstrap, ['topic', 'delete', '__transaction_state'])
    say(`a transaction in topic ${TOPIC} hangs; streambus txn find-hanging shows it`)
    await untilAborted(signal)
    await mustRun(bootstrap, ['txn', 'abort', '--hanging', '--yes'])
    say('it is aborted')
  })
}

export const transactionScenarios: readonly Scenario[] = [
  {
    name: 'aborts',
    alerts: ['TransactionAbortRateHigh'],
    does: 'begins a transaction twice a second, and aborts it',
    needs: [],
    minutes: 13,
    run: abortMany
  },
  {
    name: 'hanging-transaction',
    alerts: ['HangingTransaction'],
    does: 'deletes __transaction_state while a transaction is open, so that its coordinator does not know it any more',
    needs: [],
    minutes: 18,
    run: leaveHanging
  }
]
