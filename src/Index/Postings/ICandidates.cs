namespace MiniMilvus.Index.Postings;

/// <summary>Receives candidate rows and computes their exact scores.</summary>
public interface ICandidates
{
    /// <summary>The current score threshold for entering the top k, or 0 while there is none.</summary>
    float Least { get; }

    void Offer(int row);
}
