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
        foreach (var outputs in schema.Fields.Where(f => f.Function is not null).GroupBy(f => f.Function!.Input))
        {
            var input = schema.Find(outputs.Key)!;
            var texts = given.FirstOrDefault(c => c.Field == input.Id) as StringColumn
                ?? throw MiniMilvusException.Internal($"field '{outputs.First().Name}': no text in input field '{input.Name}'");
            var analyzerOf = FieldAnalyzers.Of(input).ByRow(schema, given);
            var shared = input.IsMatched ? new SharedAnalysis(input.Id, FieldAnalyzers.DefaultOf(input), LengthOf(texts)) : null;
            var vectors = new ReadOnlyMemory<byte>[rows];
            for (var row = 0; row < rows; row++)
            {
                ct.ThrowIfCancellationRequested();
                var text = texts.Values.Span[row];
                vectors[row] = shared?.Add(text) ?? TokenCounts.Of(analyzerOf(row), text);
            }

            var analyzed = shared?.ToTexts();
            foreach (var output in outputs)
            {
                yield return new SparseVectorColumn(output.Id, vectors) { Input = analyzed };
            }
        }
    }

    private static long LengthOf(StringColumn texts)
    {
        long characters = 0;
        foreach (var text in texts.Values.Span)
        {
            characters += text.Length;
        }

        return characters;
    }
}
