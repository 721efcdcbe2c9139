using System.Collections.Frozen;
using System.Reflection;
using Google.Protobuf.Reflection;

namespace MiniMilvus.Import.Literals;

/// <summary>The names of an enumeration's values in Milvus's protocol. The REST API and error messages use them too.</summary>
internal static class WireNames<T>
    where T : struct, Enum
{
    private static readonly FrozenDictionary<T, string> s_names = Enum.GetValues<T>().Distinct().ToFrozenDictionary(
        v => v, v => typeof(T).GetField(v.ToString())!.GetCustomAttribute<OriginalNameAttribute>()!.Name);

    public static FrozenDictionary<string, T> Values { get; } = s_names.ToFrozenDictionary(n => n.Value, n => n.Key);

    public static string Of(T value) => s_names.GetValueOrDefault(value) ?? value.ToString();
}
