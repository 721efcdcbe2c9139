namespace MiniMilvus.Proxy.Writes;

/// <summary>What the request must say about primary keys.</summary>
internal enum KeyRule
{
    /// <summary>Given unless the field is auto-id, then not given (insert).</summary>
    BySchema,
    /// <summary>Always given: they name the rows to replace (upsert), or the collection allows inserting into an auto-id field.</summary>
    Given,
    /// <summary>Given or generated: the collection allows inserting into an auto-id field, or the request is a replacement.</summary>
    Either,
}
