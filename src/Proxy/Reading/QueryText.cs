using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Proxy.Reading;

/// <summary>Analyzing one text cannot be cancelled, so its length is limited and the deadline is checked before each.</summary>
internal static class QueryText
{
    public static string Admit(string text, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        return TextFilter.CheckQuery(text);
    }
}
