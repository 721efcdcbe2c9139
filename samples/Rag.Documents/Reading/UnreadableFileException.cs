namespace MiniMilvus.Rag.Reading;

/// <summary>A file cannot be read. The message is a short reason, to be shown beside the file name.</summary>
public sealed class UnreadableFileException(string reason, Exception? inner = null) : Exception(reason, inner);
