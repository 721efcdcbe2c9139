namespace MiniMilvus.Rag.Reading;

/// <summary>A mail address or phone number that a page has only behind a link's words.</summary>
internal static class ContactAddress
{
    public static string? In(string? link)
    {
        foreach (var scheme in new[] { "mailto:", "tel:" })
        {
            if (link is not null && link.StartsWith(scheme, StringComparison.OrdinalIgnoreCase))
            {
                return Uri.UnescapeDataString(link[scheme.Length..].Split('?')[0]);
            }
        }
        return null;
    }
}
