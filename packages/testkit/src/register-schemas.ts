// Registers the schemas of the topics that a test needs, before it begins.
import type { TopicOptions, Topics } from './create-topics.ts'

/** Throws if the registry rejects a topic's schema. */
export async function registerSchemas(registryUrl: string, topics: Topics, token: string | undefined): Promise<void> {
  for (const [topic, { schema }] of Object.entries(topics) as [string, TopicOptions][]) {
    if (schema === undefined) continue
    const [[type, given]] = Object.entries(schema) as [[string, object | string]]
    const body = { schemaType: type.toUpperCase(), schema: typeof given === 'string' ? given : JSON.stringify(given) }
    const response = await fetch(`${registryUrl}/subjects/${encodeURIComponent(`${topic}-value`)}/versions`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) },
      body: JSON.stringify(body)
    })
    const { message = '' } = (await response.json()) as { readonly message?: string }
    if (!response.ok) throw new Error(`the schema of topic ${topic} was not registered: ${message}`)
  }
}
