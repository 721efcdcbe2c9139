namespace MiniMilvus.Proxy.Rest;

/// <summary>Ignores case and underscores, because clients mix this API's names with those of gRPC: indexType and index_type.</summary>
internal sealed class MemberNameComparer : IEqualityComparer<string>
{
    public static MemberNameComparer Instance { get; } = new();

    public bool Equals(string? x, string? y) => StringComparer.OrdinalIgnoreCase.Equals(x?.Replace("_", ""), y?.Replace("_", ""));

    public int GetHashCode(string obj) => StringComparer.OrdinalIgnoreCase.GetHashCode(obj.Replace("_", ""));
}
