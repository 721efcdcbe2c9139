namespace MiniMilvus.QueryNode.Recall;

/// <summary>The mean recall of a vector field's recent samples. It contains no names, because it is served without a login.</summary>
/// <param name="CreatedAt">The collection's creation timestamp. It distinguishes deployments, whose ids are often equal.</param>
internal sealed record FieldRecall(long Collection, ulong CreatedAt, long Field, int Samples, double Recall);
