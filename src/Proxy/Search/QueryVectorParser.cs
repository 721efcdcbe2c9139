using Google.Protobuf;
using MiniMilvus.Analysis;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>Parses the query vectors of a search from a placeholder group, according to the type of the field.</summary>
internal static class QueryVectorParser
{
    /// <summary>The placeholder type of a vector list is its element type plus this offset.</summary>
    public const int ListTypes = 200;

    public static QueryVectors Parse(ByteString bytes, SearchPlan plan, CollectionSchema schema, int queriesMax, CancellationToken ct)
    {
        var field = plan.Field;
        PlaceholderGroup group;
        try
        {
            group = PlaceholderGroup.Parser.ParseFrom(bytes.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw MiniMilvusException.Invalid($"placeholder_group: {bytes.Length} bytes are not a valid PlaceholderGroup: {e.Message}");
        }

        if (group.Placeholders.Count != 1)
        {
            throw MiniMilvusException.Invalid($"placeholder_group: expected one placeholder, found {group.Placeholders.Count}");
        }

        var placeholder = group.Placeholders[0];
        if (field.Function is { } function)
        {
            var analyzer = FieldAnalyzers.Of(schema.Find(function.Input)!).Named(plan.AnalyzerName);
            return Texts(placeholder, field, analyzer.ForRanking, queriesMax, ct);
        }

        if (field.IsVectorList)
        {
            return Lists(placeholder, field, plan.Metric, queriesMax);
        }

        if ((int)placeholder.Type != (int)field.WireType)
        {
            throw MiniMilvusException.Invalid(
                $"search on field '{field.Name}': expected {VectorValues.Name(field.WireType)}, found {placeholder.Type}");
        }

        CheckCount(placeholder, queriesMax);
        return field.Type is DataType.SparseFloatVector or DataType.BinaryVector
            ? new QueryVectors([.. placeholder.Values.Select((value, query) => Bytes(value, field, query))])
            : new QueryVectors(Vectors(placeholder, field), placeholder.Values.Count);
    }

    private static QueryVectors Texts(
        PlaceholderValue placeholder, FieldSchema field, TextAnalyzer analyzer, int queriesMax, CancellationToken ct)
    {
        if (placeholder.Type != PlaceholderType.VarChar)
        {
            throw MiniMilvusException.Invalid(
                $"search on field '{field.Name}': please provide varchar/text for BM25 Function based search, found {placeholder.Type}");
        }

        CheckCount(placeholder, queriesMax);
        return new QueryVectors([.. placeholder.Values.Select(text => TokenCounts.Of(analyzer, QueryText.Admit(text.ToStringUtf8(), ct)))]);
    }

    /// <summary>Parses one vector list per query. A single vector is treated as a list of one.</summary>
    private static QueryVectors Lists(PlaceholderValue placeholder, FieldSchema field, MetricType metric, int queriesMax)
    {
        if ((int)placeholder.Type != (int)field.ElementType && (int)placeholder.Type != (int)field.ElementType + ListTypes)
        {
            throw MiniMilvusException.Invalid($"search on field '{field.Name}': "
                + $"expected lists of {VectorValues.Name(field.ElementType)}, found {placeholder.Type}");
        }

        CheckCount(placeholder, queriesMax);
        var size = VectorValues.BytesOf(field.ElementType) * field.Dim;
        var isOne = metric.OfVectors() is null || (int)placeholder.Type == (int)field.ElementType;
        return new QueryVectors([.. placeholder.Values.Select((value, query) =>
        {
            if (value.Length == 0 || value.Length % size != 0 || (isOne && value.Length != size))
            {
                throw MiniMilvusException.Invalid($"search on field '{field.Name}', query {query}: "
                    + $"expected {(isOne ? "one vector" : "vectors")} of dim {field.Dim} ({size} bytes{(isOne ? "" : " each")}) "
                    + $"for {metric.Name()}, found {value.Length} bytes");
            }

            if (value.Length / size > queriesMax)
            {
                throw MiniMilvusException.Invalid(
                    $"search on field '{field.Name}', query {query}: expected at most {queriesMax} vectors, found {value.Length / size}");
            }

            var floats = new float[value.Length / size * field.Dim];
            VectorValues.Read(value.Span, field.ElementType, floats);
            return VectorLists.ToBytes(floats, field.Dim, $"search on field '{field.Name}', query {query}");
        })]);
    }

    private static void CheckCount(PlaceholderValue placeholder, int queriesMax)
    {
        if (placeholder.Values.Count == 0 || placeholder.Values.Count > queriesMax)
        {
            throw MiniMilvusException.Invalid($"nq: expected 1 to {queriesMax} query vectors, found {placeholder.Values.Count}");
        }
    }

    private static ReadOnlyMemory<byte> Bytes(ByteString value, FieldSchema field, int query)
    {
        var fault = field.Type == DataType.SparseFloatVector ? SparseVector.Fault(value.Span)
            : value.Length == field.Dim / 8 ? null
            : $"expected dim {field.Dim} ({field.Dim / 8} bytes), found {value.Length} bytes";
        return fault is null
            ? value.Memory
            : throw MiniMilvusException.Invalid($"search on field '{field.Name}', query vector {query}: {fault}");
    }

    private static float[] Vectors(PlaceholderValue placeholder, FieldSchema field)
    {
        // Sized by the bytes that were sent: the lengths have not been checked yet.
        var size = VectorValues.BytesOf(field.WireType);
        var vectors = new float[placeholder.Values.Sum(value => value.Length) / size];
        for (var query = 0; query < placeholder.Values.Count; query++)
        {
            var value = placeholder.Values[query].Span;
            if (value.Length != size * field.Dim)
            {
                throw MiniMilvusException.Invalid($"search on field '{field.Name}', query vector {query}: "
                    + $"expected dim {field.Dim} ({size * field.Dim} bytes), found dim {value.Length / size} ({value.Length} bytes)");
            }

            VectorValues.Read(value, field.WireType, vectors.AsSpan(query * field.Dim, field.Dim));
        }

        var bad = FiniteNumbers.IndexOfOther<float>(vectors);
        return bad < 0
            ? vectors
            : throw MiniMilvusException.Invalid($"search on field '{field.Name}', query vector {bad / field.Dim}: "
                + $"expected finite numbers, found {vectors[bad]} at element {bad % field.Dim}");
    }
}
