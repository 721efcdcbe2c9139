using System.Globalization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Catalog;

/// <summary>Properties of a collection that say how its generated primary keys come about.</summary>
public static class AutoIdProperties
{
    /// <summary>Milvus's: "true" = an insert may bring keys of its own.</summary>
    public const string AllowInsert = "allow_insert_auto_id";

    /// <summary>
    /// Ours: the highest key that a restore brought along. Keys are generated above it, unless they would not be exact in JavaScript.
    /// </summary>
    public const string Above = "minimilvus.auto_id.above";

    /// <summary>Above this only users' own keys lie, so that there is always room for generated ones.</summary>
    public const long AboveMax = long.MaxValue / 2;

    public static bool AllowsInsert(CollectionRecord collection) =>
        collection.Properties.TryGetValue(AllowInsert, out var text) && bool.TryParse(text, out var flag) && flag;

    /// <exception cref="MiniMilvusException">Invalid: the property is no such number.</exception>
    public static long AboveOf(CollectionRecord collection)
    {
        if (!collection.Properties.TryGetValue(Above, out var text))
        {
            return 0;
        }

        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var above) && above <= AboveMax
            ? above
            : throw MiniMilvusException.Invalid(
                $"collection '{collection.Name}': expected its property {Above} to be a number up to {AboveMax}, found '{text}'");
    }
}
