using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// Parses <c>order_by_fields</c>, as in <c>price:desc,name</c>. Nulls come last in ascending order and first in descending order, unless
/// <c>:nulls_first</c> or <c>:nulls_last</c> follows the direction.
/// </summary>
internal static class OrderParser
{
    /// <summary>Null if no order is requested.</summary>
    public static RowOrder? Parse(RequestParams parameters, CollectionSchema schema) =>
        (parameters.Text("order_by_fields") ?? parameters.Text("order_by")) is { } text and not "[]"
            ? new RowOrder([.. text.Split(',', StringSplitOptions.TrimEntries).Select(t => ParseTerm(t, schema)).DistinctBy(t => t.Field)])
            : null;

    private static OrderTerm ParseTerm(string text, CollectionSchema schema)
    {
        var parts = text.Split(':', StringSplitOptions.TrimEntries);
        var field = schema.Find(parts[0]);
        if (field is null || field.IsVector || field.Type == DataType.Json || field.WireType == DataType.Geometry)
        {
            throw MiniMilvusException.Invalid(
                field is null ? ErrorReason.FieldNotFound : ErrorReason.InvalidParameter,
                $"order_by_fields: expected a declared scalar field, found '{parts[0]}'"
                + (field is null ? "" : $" of type {field.WireType}"));
        }

        var options = Array.ConvertAll(parts[1..], part => part.ToLowerInvariant());
        if (options is not ([] or ["asc" or "desc"] or ["asc" or "desc", "nulls_first" or "nulls_last"]))
        {
            throw MiniMilvusException.Invalid(
                $"order_by_fields: expected FIELD:asc or FIELD:desc, optionally with :nulls_first or :nulls_last, found '{text}'");
        }

        return new OrderTerm(field.Id, IsDescending: options is ["desc", ..], NullsFirst: options is ["desc"] or [_, "nulls_first"]);
    }
}
