using System.ClientModel;
using System.Numerics.Tensors;
using Microsoft.Extensions.AI;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>Sends texts to an endpoint in batches, and normalizes the vectors, because the store compares them by inner product.</summary>
internal sealed class RemoteEmbeddingGenerator(
    IEmbeddingGenerator<string, Embedding<float>> inner, Uri address, int batchSize, bool retries)
    : DelegatingEmbeddingGenerator<string, Embedding<float>>(inner)
{
    /// <summary>No model's limit is this low, so the error has another cause.</summary>
    private const int SplitCharsMin = 32;

    /// <summary>Smaller batches would waste a quota that counts requests.</summary>
    private const int ThrottledBatchMin = 8;

    public override async Task<GeneratedEmbeddings<Embedding<float>>> GenerateAsync(
        IEnumerable<string> values, EmbeddingGenerationOptions? options = null, CancellationToken cancellationToken = default)
    {
        var all = new GeneratedEmbeddings<Embedding<float>>();
        foreach (var batch in values.Chunk(batchSize))
        {
            all.AddRange((await GenerateBatchAsync(batch, options, cancellationToken)).Select(vector => new Embedding<float>(vector)));
        }
        return all;
    }

    /// <summary>
    /// The error for a text that is too long does not name it, so the batch is bisected. Such a text gets the mean of its halves.
    /// </summary>
    private async Task<List<float[]>> GenerateBatchAsync(string[] batch, EmbeddingGenerationOptions? options, CancellationToken ct)
    {
        GeneratedEmbeddings<Embedding<float>> embeddings;
        try
        {
            embeddings = await base.GenerateAsync(batch, options, ct);
        }
        catch (ClientResultException e) when (retries && batch.Length > 1 && BoundedRetryPolicy.IsThrottled(e.GetRawResponse()))
        {
            // Waiting did not help, so the batch alone may exceed the quota.
            batchSize = batch.Length / 2 < ThrottledBatchMin ? batchSize : batch.Length / 2;
            return await BisectAsync(batch.Length / 2);
        }
        catch (ClientResultException e) when (batch is [_, _, ..] or [{ Length: >= SplitCharsMin }]
            && ModelEndpoints.SaysTooLong(e.GetRawResponse()))
        {
            if (batch is not [var text])
            {
                return await BisectAsync(batch.Length / 2);
            }
            var middle = (text.Length / 2) + (char.IsLowSurrogate(text[text.Length / 2]) ? 1 : 0);
            var sum = (await GenerateBatchAsync([text[..middle]], options, ct))[0];
            var second = (await GenerateBatchAsync([text[middle..]], options, ct))[0];
            TensorPrimitives.Add(sum, second, sum);
            return [Normalize(sum)];
        }
        catch (Exception e) when (!ct.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // The client throws many types of exception for a malformed reply.
            var hint = batch.Length > 1 && e is ClientResultException { Status: 400 or 413 or 422 }
                ? $" (The request had {batch.Length} texts; --embeddings-batch lowers that.)"
                : "";
            throw MiniMilvusException.Unavailable(
                $"{address} returned no embeddings: {ModelEndpoints.Describe(e, ModelEndpoints.RequestTimeout)}{hint}", e);
        }
        return embeddings.Count == batch.Length
            ? [.. embeddings.Select(e => Normalize(e.Vector.Span))]
            : throw new InvalidDataException($"{address} returned {embeddings.Count} embeddings for {batch.Length} texts.");

        async Task<List<float[]>> BisectAsync(int half) =>
        [
            .. await GenerateBatchAsync(batch[..half], options, ct),
            .. (await GenerateAsync(batch[half..], options, ct)).Select(e => e.Vector.ToArray()),
        ];
    }

    private static float[] Normalize(ReadOnlySpan<float> vector)
    {
        var unit = new float[vector.Length];
        if (TensorPrimitives.Norm(vector) is > 0 and var norm)
        {
            TensorPrimitives.Divide(vector, norm, unit);
        }
        return unit;
    }
}
