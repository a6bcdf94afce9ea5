// Starts KafkaJS clients, which give up if a connection closes while they connect, subscribe or find a coordinator.
import type { Consumer, ConsumerRunConfig } from 'kafkajs'

const ATTEMPTS = 5

export async function withRetries(step: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step()
    } catch (error) {
      if (attempt === ATTEMPTS) throw error
    }
  }
}

/** Consumes the topic from its start, and until `signal` is aborted restarts the consumer where KafkaJS does not. */
export async function consume(
  consumer: Consumer,
  topic: string,
  signal: AbortSignal,
  config: ConsumerRunConfig
): Promise<void> {
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart && !signal.aborted) void consumer.run(config)
  })
  await withRetries(() => consumer.connect())
  await withRetries(() => consumer.subscribe({ topic, fromBeginning: true }))
  await consumer.run(config)
}
