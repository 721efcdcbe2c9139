using System.Collections.Immutable;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Rows that fit the schema.</summary>
/// <param name="Columns">One a field in schema order, the primary key left out.</param>
/// <param name="Keys">Null when keys are to be generated.</param>
internal sealed record ValidRows(ImmutableArray<Column> Columns, Column? Keys, int Count);
