using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Fetches fields for the final rows of a read, whatever segments they lie in. A field that a segment is older than has its default
/// value there, or null.
/// </summary>
internal static class HitColumnGather
{
    public static Column? Find(ImmutableArray<Column> columns, FieldId field)
    {
        foreach (var column in columns)
        {
            if (column.Field == field)
            {
                return column;
            }
        }

        return null;
    }
}
