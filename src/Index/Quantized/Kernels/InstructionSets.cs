using System.Collections.Immutable;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>Selects the SIMD instruction set that all quantized graphs in the process use.</summary>
public static class InstructionSets
{
    /// <summary>
    /// The supported instruction sets, widest first. These environment variables disable instruction sets throughout .NET:
    /// <c>DOTNET_EnableAVX512=0</c>, <c>DOTNET_EnableAVX2=0</c>, <c>DOTNET_EnableHWIntrinsic=0</c>.
    /// </summary>
    public static ImmutableArray<InstructionSet> Available { get; } = [.. Enum.GetValues<InstructionSet>().Where(IsAvailable).Reverse()];

    /// <summary>The instruction set for newly created or opened indexes.</summary>
    public static InstructionSet Chosen { get; private set; } = Available[0];

    /// <summary>Overrides the default. Call it before creating any index. Auto changes nothing.</summary>
    public static void Choose(InstructionSet wanted)
    {
        if (wanted != InstructionSet.Auto)
        {
            Chosen = Available.Contains(wanted)
                ? wanted
                : throw MiniMilvusException.Invalid($"expected {Expected}, found {wanted}");
        }
    }

    /// <summary>The valid choices, for error messages.</summary>
    public static string Expected => $"one that this processor supports: {string.Join(", ", Available)}";

    private static bool IsAvailable(InstructionSet set) => set switch
    {
        InstructionSet.Avx512 => Avx512Kernels.IsSupported,
        InstructionSet.Avx2 => Avx2.IsSupported,
        InstructionSet.Vector128 => AdvSimd.IsSupported || Ssse3.IsSupported,
        _ => set == InstructionSet.Scalar,
    };
}
