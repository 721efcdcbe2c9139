using MiniMilvus.Analysis;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.QueryNode.Search;

/// <summary>The filter of a read, parsed and compiled. It holds no state of the read, so reads can share it.</summary>
/// <param name="OnScanned">Receives the number of rows that were tested without an index.</param>
internal sealed record CompiledFilter(FilterExpression Expression, ColumnPredicate Predicate, Action<long>? OnScanned)
{
    public static CompiledFilter Of(FilterExpression parsed, Action<long>? onScanned)
    {
        var merged = Equalities.Merge(parsed);
        return new CompiledFilter(merged, ColumnPredicate.Compile(TextFilter.WithAnalyzers(merged, FieldAnalyzers.DefaultOf)), onScanned);
    }
}
