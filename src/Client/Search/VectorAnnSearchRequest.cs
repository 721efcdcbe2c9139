using System.Numerics;
using System.Runtime.InteropServices;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;

namespace MiniMilvus.Client;

/// <summary>Searches for the rows nearest to dense or binary vectors.</summary>
/// <typeparam name="T">The element type of the field: float, Half, BFloat16, sbyte, or byte for binary vectors.</typeparam>
public sealed class VectorAnnSearchRequest<T>(
    string vectorFieldName, IReadOnlyList<ReadOnlyMemory<T>> vectors, SimilarityMetricType metricType, int limit)
    : AnnSearchRequest(vectorFieldName, metricType, limit)
    where T : unmanaged
{
    /// <summary>The query vectors. All parts of a hybrid search must have the same number of queries.</summary>
    public IReadOnlyList<ReadOnlyMemory<T>> Vectors { get; } = vectors ?? throw new ArgumentNullException(nameof(vectors));

    private protected override PlaceholderValue Queries()
    {
        var type = typeof(T) == typeof(float) ? PlaceholderType.FloatVector
            : typeof(T) == typeof(Half) ? PlaceholderType.Float16Vector
            : typeof(T) == typeof(BFloat16) ? PlaceholderType.Bfloat16Vector
            : typeof(T) == typeof(sbyte) ? PlaceholderType.Int8Vector
            : typeof(T) == typeof(byte) ? PlaceholderType.BinaryVector
            : throw new NotSupportedException($"Expected query vectors of float, Half, BFloat16, sbyte or byte, found {typeof(T).Name}.");
        var queries = new PlaceholderValue { Type = type };
        queries.Values.AddRange(Vectors.Select(v => ByteString.CopyFrom(MemoryMarshal.AsBytes(v.Span))));
        return queries;
    }
}
