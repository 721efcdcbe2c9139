using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Progress;

/// <summary>Why a copy of the metadata must not be used (D2).</summary>
/// <param name="IsMove">The description of a move says how to continue, and a repair would be rejected.</param>
internal sealed record MetadataProblem(string Description, bool IsMove = false)
{
    public string Advice => IsMove ? "use the new location, or finish the move" : OutdatedMetadata.Advice;

    public MiniMilvusException ToError() => IsMove ? MiniMilvusException.Invalid(Description) : OutdatedMetadata.Error(Description);
}
