using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis;

/// <summary>Computes the output columns of a schema's BM25 functions from their text inputs, for an insert or a repair.</summary>
public static class FunctionOutputs
{
    /// <param name="given">The other columns of the rows.</param>
    public static IEnumerable<Column> Of(CollectionSchema schema, ImmutableArray<Column> given, int rows, CancellationToken ct)
    {
        foreach (var field in schema.Fields.Where(f => f.Function is not null))
        {
            var input = schema.Find(field.Function!.Input)!;
            var texts = given.FirstOrDefault(c => c.Field == input.Id) as StringColumn
                ?? throw MiniMilvusException.Internal($"field '{field.Name}': no text in input field '{input.Name}'");
            var analyzerOf = FieldAnalyzers.Of(input).ByRow(schema, given);
            var vectors = new ReadOnlyMemory<byte>[rows];
            for (var row = 0; row < rows; row++)
            {
                ct.ThrowIfCancellationRequested();
                vectors[row] = TokenCounts.Of(analyzerOf(row), texts.Values.Span[row]);
            }

            yield return new SparseVectorColumn(field.Id, vectors);
        }
    }
}
